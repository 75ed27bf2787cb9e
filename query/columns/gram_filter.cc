#include "query/columns/gram_filter.h"

#include <algorithm>
#include <array>

#include "base/coding.h"
#include "query/columns/word_filter.h"
#include "query/values/json_array.h"
#include "query/values/json_text.h"
#include "query/values/substring.h"

namespace carillon::sql {
namespace {

// The header has the flags, the size of the longest word, and the set of bytes.
constexpr std::size_t kByteSetAt = 2;
constexpr std::size_t kGramHeaderBytes = kByteSetAt + 256 / 8;
constexpr std::uint8_t kCoversNonStrings = 1;
constexpr std::uint8_t kOmitsLetters = 2;
constexpr std::uint8_t kHasAllOfDigits = 4;
constexpr std::size_t kAnyWordSize = 255;
constexpr unsigned kCaseBit = 0x20;

// The grams of some texts, with kCaseBit set in each byte. They may repeat.
struct Grams {
  std::vector<std::uint64_t> of_ids;
  std::vector<std::uint64_t> of_digits;  // those that the sample of `of_ids` leaves out
  std::vector<std::uint64_t> of_letters;
};

// Has no branch that depends on the text, which random ids would mispredict.
void AppendGrams(std::string_view text, Grams* grams) {
  constexpr std::uint32_t kOfId = 1;
  constexpr std::uint32_t kDigit = 1 << 9;
  constexpr std::uint32_t kLetter = 1 << 18;
  static constexpr auto kClasses = [] {
    std::array<std::uint32_t, 256> all{};
    for (std::size_t c = 'a'; c <= 'z'; ++c) all[c] = all[c ^ kCaseBit] = kOfId | kLetter;
    for (std::size_t c = '0'; c <= '9'; ++c) all[c] = kOfId | kDigit;
    all['-'] = all['_'] = all['.'] = kOfId;
    return all;
  }();
  constexpr std::size_t kStep = 1024;
  std::array<std::uint64_t, kStep> ids;
  std::array<std::uint64_t, kStep> digits;
  std::array<std::uint64_t, kStep> letters;
  std::uint64_t window = 0;
  std::uint32_t recent = 0;  // for each class, a bit for each of the last eight bytes
  for (; !text.empty(); text.remove_prefix(std::min(kStep, text.size()))) {
    std::size_t id_count = 0;
    std::size_t digit_count = 0;
    std::size_t letter_count = 0;
    for (const char c : text.substr(0, kStep)) {
      const auto byte = static_cast<unsigned char>(c);
      window = window << 8 | byte | kCaseBit;
      recent = (recent << 1 & 0xfe * (kOfId | kDigit | kLetter)) | kClasses[byte];
      const auto is_sampled = static_cast<std::size_t>(window * 0x9e3779b97f4a7c15 >> 62 == 0);
      ids[id_count] = window;
      id_count += static_cast<std::size_t>((recent & 0xff * kOfId) == 0xff * kOfId) &
                  static_cast<std::size_t>((recent & 0xff * kDigit) != 0) & is_sampled;
      digits[digit_count] = window;
      digit_count +=
          static_cast<std::size_t>((recent & 0xff * kDigit) == 0xff * kDigit) & ~is_sampled;
      letters[letter_count] = window & 0xffffffff;
      letter_count += static_cast<std::size_t>((recent & 0xf * kLetter) == 0xf * kLetter);
    }
    grams->of_ids.insert(grams->of_ids.end(), ids.data(), ids.data() + id_count);
    grams->of_digits.insert(grams->of_digits.end(), digits.data(), digits.data() + digit_count);
    grams->of_letters.insert(grams->of_letters.end(), letters.data(),
                             letters.data() + letter_count);
  }
}

void HashGrams(std::vector<std::uint64_t>* grams) {
  for (std::uint64_t& gram : *grams) {
    gram = (gram ^ gram >> 32) * 0xbf58476d1ce4e5b9;
    gram = (gram ^ gram >> 29) * 0x94d049bb133111eb;
    gram ^= gram >> 32;
  }
}

// A set of the numbers below 2^20.
class GramSet {
 public:
  // Adds the low bits of `number`. Returns 1 if they are new, and else 0.
  std::size_t Add(std::uint64_t number) {
    std::uint64_t& word = bits_[number / 64 % bits_.size()];
    const std::uint64_t is_new = ~word >> number % 64 & 1;
    word |= std::uint64_t{1} << number % 64;
    return is_new;
  }

 private:
  std::vector<std::uint64_t> bits_ = std::vector<std::uint64_t>((1 << 20) / 64);
};

// The low five bits of a byte tell its letter.
void DropRepeatedLetters(std::vector<std::uint64_t>* grams) {
  GramSet met;
  std::size_t size = 0;
  for (const std::uint64_t gram : *grams) {
    (*grams)[size] = gram;
    size +=
        met.Add((gram & 0x1f) | (gram >> 3 & 0x3e0) | (gram >> 6 & 0x7c00) | (gram >> 9 & 0xf8000));
  }
  grams->resize(size);
}

// All that a filter covers, with a byte between the texts that ends a gram.
struct CoveredText {
  std::string text;
  std::size_t longest = 0;
  std::uint8_t flags = 0;

  void AddText(std::string_view one) {
    longest = std::max(longest, one.size());
    text += one;
    text += ' ';  // which a pattern may also see between the elements of an array
  }
  // False: the word is an irregular array.
  bool Add(const Word& word) {
    std::string other;
    if (word.is_string) {
      AddText(word.bytes);
      return true;
    }
    flags |= kCoversNonStrings;
    if (word.bytes.starts_with('[')) {
      if (!IsRegularArray(word.bytes, &other)) return false;
      std::string buffer;
      AddText(Restyle(word.bytes, {.has_escapes = false}, &buffer));
      longest = kAnyWordSize;
    } else {
      AddText(word.bytes);
      AppendText(ValueOfWord(word).value_or(Value::Null()), &other);
    }
    if (other != word.bytes) AddText(other);
    return true;
  }
};

}  // namespace

Bytes EncodeGramFilter(std::span<const Word> words) {
  constexpr std::size_t kMaxTextBytes = 1 << 20;  // each takes up to 16 bytes of memory
  // More grams of one kind are those of random text, such as Base64, or of long numbers.
  constexpr std::size_t kBytesPerGram = 8;
  CoveredText covered;
  for (const Word& word : words) {
    if (covered.text.size() + word.bytes.size() > kMaxTextBytes || !covered.Add(word)) return {};
  }
  if (HasLetterWithAsciiCase(covered.text)) covered.text += WithAsciiCases(covered.text);
  Grams grams;
  AppendGrams(covered.text, &grams);
  DropRepeatedLetters(&grams.of_letters);
  if (grams.of_letters.size() * kBytesPerGram > covered.text.size()) {
    covered.flags |= kOmitsLetters;
    grams.of_letters.clear();
  }
  std::vector<std::uint64_t>& all = grams.of_ids;
  all.insert(all.end(), grams.of_letters.begin(), grams.of_letters.end());
  if (grams.of_digits.size() * kBytesPerGram <= covered.text.size()) {
    covered.flags |= kHasAllOfDigits;
    all.append_range(grams.of_digits);
  }
  HashGrams(&all);
  std::size_t distinct = 0;  // an estimate; each gets a byte of the Bloom filter
  GramSet met;
  for (const std::uint64_t hash : all) distinct += met.Add(hash);

  std::array<bool, 256> has_byte{};
  for (const char c : covered.text) has_byte[static_cast<unsigned char>(c) | kCaseBit] = true;
  Bytes filter;
  PutFixed(&filter, covered.flags);
  PutFixed(&filter, static_cast<std::uint8_t>(std::min(covered.longest, kAnyWordSize)));
  for (std::size_t first = 0; first < has_byte.size(); first += 8) {
    unsigned bits = 0;
    for (unsigned i = 0; i < 8; ++i) bits |= has_byte[first + i] ? 1U << i : 0;
    PutFixed(&filter, static_cast<std::uint8_t>(bits));
  }
  AppendWordFilter(all, (distinct + kFilterBlockBytes - 1) / kFilterBlockBytes, &filter);
  return filter;
}

bool IsGramFilter(ByteSpan filter) {
  return filter.empty() || (filter.size() >= kGramHeaderBytes &&
                            (filter.size() - kGramHeaderBytes) % kFilterBlockBytes == 0);
}

bool CoversOnlyStrings(ByteSpan filter) {
  return (static_cast<std::uint8_t>(filter[0]) & kCoversNonStrings) == 0;
}

bool CoversOnlyAscii(ByteSpan filter) {
  return std::ranges::all_of(filter.substr(kByteSetAt + 128 / 8, 128 / 8),
                             [](char bits) { return bits == 0; });
}

GramProbe::GramProbe(std::string_view part) : part_(part.substr(0, kAnyWordSize)) {
  Grams grams;
  AppendGrams(part_, &grams);
  of_ids_ = std::move(grams.of_ids);
  of_digits_ = std::move(grams.of_digits);
  of_letters_ = std::move(grams.of_letters);
  HashGrams(&of_ids_);
  HashGrams(&of_digits_);
  HashGrams(&of_letters_);
}

bool GramProbe::MayBeIn(ByteSpan filter) const {
  if (filter.empty()) return true;
  const auto byte_at = [filter](std::size_t at) { return static_cast<std::uint8_t>(filter[at]); };
  const auto has_byte = [&](char c) {
    const unsigned byte = static_cast<unsigned char>(c) | kCaseBit;
    return (byte_at(kByteSetAt + byte / 8) >> byte % 8 & 1) != 0;
  };
  const auto has_gram = [bloom = filter.substr(kGramHeaderBytes)](std::uint64_t hash) {
    return MayHaveWord(bloom, hash);
  };
  return part_.size() <= byte_at(1) && std::ranges::all_of(part_, has_byte) &&
         std::ranges::all_of(of_ids_, has_gram) &&
         ((byte_at(0) & kHasAllOfDigits) == 0 || std::ranges::all_of(of_digits_, has_gram)) &&
         ((byte_at(0) & kOmitsLetters) != 0 || std::ranges::all_of(of_letters_, has_gram));
}

}  // namespace carillon::sql
