#pragma once

#include <string_view>

// Recognizes the stack traces of Python, Java, Node.js, .NET, Go, Ruby, PHP, and Rust. The agent
// joins lines by these rules, and the level and the message of an event follow them. A `line` has
// no newline. Pure. Threads: any.
namespace carillon {

inline constexpr std::string_view kTracebackHead = "Traceback (most recent call last):";

std::string_view WithoutIndent(std::string_view line);
// One space is not enough: some loggers pad their levels, as in " INFO".
bool IsIndentedLine(std::string_view line);

// The class that `line` begins with, as in "a.B: text" and "Error [CODE]: text". Empty: none.
std::string_view LeadingClassName(std::string_view line);
// "java.io.IOException", "KeyError".
bool IsExceptionName(std::string_view name);

// "pay.rb:2:in 'pay': divided by 0 (ZeroDivisionError)"
bool IsRubyException(std::string_view line);
// "thread 'main' panicked at src/main.rs:2:5:"
bool IsRustPanic(std::string_view line);
// Whether `line` begins as a runtime's report of an exception, a panic, or a fatal signal does.
bool BeginsCrash(std::string_view line);

// "goroutine 1 [running]:"
bool IsGoroutineLine(std::string_view line);
// Whether `line` is a frame, or announces frames as "Stack trace:" does. The frames of Python and
// Go do not count: they follow kTracebackHead and the line of a goroutine.
bool IsFrameLine(std::string_view line);

// Whether `text` has a stack trace, or the beginning of one.
bool HasStackTrace(std::string_view text);
// The line that names the exception of the stack trace in `text`: the last line of a traceback, the
// last "Caused by" of Java, the message of a panic, or else the exception above the first frame.
// Empty: `text` has no stack trace, or only its frames.
std::string_view ExceptionOf(std::string_view text);

}  // namespace carillon
