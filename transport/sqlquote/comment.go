package sqlquote

import (
	"bytes"
	"strings"
)

// versionDigits is the longest version in an executable comment, as in /*M!101100.
const versionDigits = 6

// Comment returns the size of the comment that text begins with, or 0 if it begins with none.
//
// An executable comment (/*! or /*M!) holds SQL, so only its opening with the version and its closing count as comments.
// Comment sets *executable at the opening and clears it at the closing. The caller keeps it between calls.
//
// broken means that the comment is never closed, and takes the rest of text. It also means that one executable comment
// opens inside another, which server versions read differently.
func Comment[T string | []byte](text T, executable *bool) (size int, broken bool) {
	switch first, second := at(text, 0), at(text, 1); {
	case first == '#', first == '-' && second == '-' && at(text, 2) <= ' ':
		if n := index(text, "\n"); n >= 0 {
			return n + 1, false
		}
		return len(text), false
	case first == '*' && second == '/' && *executable:
		*executable = false
		return len("*/"), false
	case first != '/' || second != '*':
		return 0, false
	case at(text, 2) == '!':
		size = len("/*!")
	case at(text, 2) == 'M' && at(text, 3) == '!':
		size = len("/*M!")
	default:
		if n := index(text[2:], "*/"); n >= 0 {
			return n + len("/**/"), false
		}
		return len(text), true
	}
	for end := size + versionDigits; size < end && at(text, size)-'0' <= 9; {
		size++
	}
	broken, *executable = *executable, true
	return size, broken
}

func index[T string | []byte](text T, part string) int {
	if b, ok := any(text).([]byte); ok {
		return bytes.Index(b, []byte(part))
	}
	return strings.Index(string(text), part)
}
