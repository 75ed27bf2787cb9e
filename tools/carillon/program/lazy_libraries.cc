// The functions of libcurl and libarchive that `carillon` calls. Each loads its library at its
// first call. Few commands need these libraries, and with their 30 dependencies they would triple
// the time of every start.
//
// Only the program links this file. A function that is missing here still works, because the linker
// then adds its library to the program; start_test.py notices that.
#include <dlfcn.h>

#include <cstdarg>
#include <cstddef>
#include <cstdlib>
#include <string>
#include <tuple>

#include <archive.h>
#include <archive_entry.h>
#include <curl/curl.h>

#include "tools/carillon/outcome.h"
#include "tools/carillon/session.h"

namespace carillon {
namespace {

constexpr char kCurl[] = "libcurl.so.4";
constexpr char kArchive[] = "libarchive.so.13";

// Ends the program if the library is not installed, as the loader would at the start.
void* FindFunction(const char* library, const char* name) {
  void* const handle = ::dlopen(library, RTLD_LAZY);
  void* const function = handle == nullptr ? nullptr : ::dlsym(handle, name);
  if (function != nullptr) return function;
  PrintError(std::string("cannot load a library: ") + ::dlerror());
  std::_Exit(static_cast<int>(ExitCode::kFailed));
}

template <std::size_t kPlace, typename Result, typename... Parameters>
std::tuple_element_t<kPlace, std::tuple<Parameters...>> ParameterOf(Result (*)(Parameters...));

}  // namespace
}  // namespace carillon

// NOLINTBEGIN: the libraries have chosen these names and signatures.
#define CARILLON_LOAD(library, name) \
  static auto* const loaded =        \
      reinterpret_cast<decltype(&name)>(carillon::FindFunction(carillon::library, #name))
// The parameters are those that the library's header declares, which differ between its versions.
#define CARILLON_PARAMETER(name, place) decltype(carillon::ParameterOf<place>(&name)) a##place
#define CARILLON_ARGUMENT(name, place) a##place
#define CARILLON_LIST_0(item, name)
#define CARILLON_LIST_1(item, name) item(name, 0)
#define CARILLON_LIST_2(item, name) CARILLON_LIST_1(item, name), item(name, 1)
#define CARILLON_LIST_3(item, name) CARILLON_LIST_2(item, name), item(name, 2)
#define CARILLON_LIST_4(item, name) CARILLON_LIST_3(item, name), item(name, 3)
#define CARILLON_LIST_5(item, name) CARILLON_LIST_4(item, name), item(name, 4)
#define CARILLON_LIST_6(item, name) CARILLON_LIST_5(item, name), item(name, 5)
// Defines the function `name`, which has `count` parameters.
#define CARILLON_LAZY(library, name, count)                              \
  auto name(CARILLON_LIST_##count(CARILLON_PARAMETER, name))             \
      ->decltype(name(CARILLON_LIST_##count(CARILLON_ARGUMENT, name))) { \
    CARILLON_LOAD(library, name);                                        \
    return loaded(CARILLON_LIST_##count(CARILLON_ARGUMENT, name));       \
  }

CARILLON_LAZY(kArchive, archive_entry_filetype, 1)
CARILLON_LAZY(kArchive, archive_entry_mtime, 1)
CARILLON_LAZY(kArchive, archive_entry_pathname, 1)
CARILLON_LAZY(kArchive, archive_error_string, 1)
CARILLON_LAZY(kArchive, archive_format, 1)
CARILLON_LAZY(kArchive, archive_read_data, 3)
CARILLON_LAZY(kArchive, archive_read_free, 1)
CARILLON_LAZY(kArchive, archive_read_new, 0)
CARILLON_LAZY(kArchive, archive_read_next_header, 2)
CARILLON_LAZY(kArchive, archive_read_open, 5)
CARILLON_LAZY(kArchive, archive_read_support_filter_bzip2, 1)
CARILLON_LAZY(kArchive, archive_read_support_filter_compress, 1)
CARILLON_LAZY(kArchive, archive_read_support_filter_lz4, 1)
CARILLON_LAZY(kArchive, archive_read_support_filter_xz, 1)
CARILLON_LAZY(kArchive, archive_read_support_format_raw, 1)
CARILLON_LAZY(kArchive, archive_read_support_format_tar, 1)
CARILLON_LAZY(kArchive, archive_read_support_format_zip_streamable, 1)

CARILLON_LAZY(kCurl, curl_easy_cleanup, 1)
CARILLON_LAZY(kCurl, curl_easy_escape, 3)
CARILLON_LAZY(kCurl, curl_easy_header, 6)
CARILLON_LAZY(kCurl, curl_easy_init, 0)
CARILLON_LAZY(kCurl, curl_easy_perform, 1)
CARILLON_LAZY(kCurl, curl_easy_recv, 4)
CARILLON_LAZY(kCurl, curl_easy_reset, 1)
CARILLON_LAZY(kCurl, curl_easy_send, 4)
CARILLON_LAZY(kCurl, curl_easy_strerror, 1)
CARILLON_LAZY(kCurl, curl_easy_unescape, 4)
CARILLON_LAZY(kCurl, curl_free, 1)
CARILLON_LAZY(kCurl, curl_global_init, 1)
CARILLON_LAZY(kCurl, curl_slist_append, 2)
CARILLON_LAZY(kCurl, curl_slist_free_all, 1)
CARILLON_LAZY(kCurl, curl_url, 0)
CARILLON_LAZY(kCurl, curl_url_cleanup, 1)
CARILLON_LAZY(kCurl, curl_url_get, 4)
CARILLON_LAZY(kCurl, curl_url_set, 4)
CARILLON_LAZY(kCurl, curl_version_info, 1)

// libcurl's enumerations are passed as an int is, so va_start can follow them.
#pragma GCC diagnostic ignored "-Wvarargs"

// The number of an option gives the type of its one argument.
CURLcode(curl_easy_setopt)(CURL* curl, CURLoption option, ...) {
  CARILLON_LOAD(kCurl, curl_easy_setopt);
  std::va_list list;
  va_start(list, option);
  const bool is_offset = option >= CURLOPTTYPE_OFF_T && option < CURLOPTTYPE_BLOB;
  const CURLcode code = option < CURLOPTTYPE_OBJECTPOINT ? loaded(curl, option, va_arg(list, long))
                        : is_offset ? loaded(curl, option, va_arg(list, curl_off_t))
                                    : loaded(curl, option, va_arg(list, void*));
  va_end(list);
  return code;
}

CURLcode(curl_easy_getinfo)(CURL* curl, CURLINFO info, ...) {
  CARILLON_LOAD(kCurl, curl_easy_getinfo);
  std::va_list list;
  va_start(list, info);
  const CURLcode code = loaded(curl, info, va_arg(list, void*));
  va_end(list);
  return code;
}

// NOLINTEND
