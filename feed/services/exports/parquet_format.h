#pragma once

#include <cstdint>
#include <string_view>

// What the Parquet writer and reader share. The numbers of constants and of fields are those of
// parquet.thrift in Apache's parquet-format.
namespace carillon::parquet {

inline constexpr std::string_view kMagic = "PAR1";
// The footer's `created_by`. It has the version of the Parquet writer and not of the program, so
// that an upgrade does not change the bytes of any file.
inline constexpr std::string_view kCreator = "carillon version 1.0.0 (build 1)";

enum PhysicalType : std::uint8_t { kBit = 0, kInt32 = 1, kInt64 = 2, kFloat64 = 5, kByteArray = 6 };
inline constexpr unsigned kOptional = 1;
inline constexpr unsigned kPlainEncoding = 0;
inline constexpr unsigned kRleEncoding = 3;
inline constexpr unsigned kDictionaryEncoding = 8;
inline constexpr unsigned kZstdCodec = 6;
inline constexpr unsigned kDataPage = 0;
inline constexpr unsigned kDictionaryPage = 2;
inline constexpr unsigned kConvertedUtf8 = 0;
inline constexpr unsigned kConvertedMicros = 10;

}  // namespace carillon::parquet
