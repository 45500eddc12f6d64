package clip

import (
	"strings"
	"unicode/utf8"
)

// Head returns the whole characters in the first n bytes of text. Bytes that are not UTF-8 stay as they are.
func Head(text string, n int) string {
	if len(text) <= n {
		return text
	}
	for start := n - 1; start >= 0 && start > n-utf8.UTFMax; start-- {
		if _, size := utf8.DecodeRuneInString(text[start:]); start+size > n {
			return strings.Clone(text[:start])
		}
	}
	return strings.Clone(text[:max(n, 0)])
}

// Valid is Head without the bytes that are not UTF-8.
func Valid(text string, n int) string { return strings.ToValidUTF8(Head(text, n), "") }

// Marked returns text if it fits into n bytes, and otherwise its valid start and "…". The mark takes 3 of the n bytes.
func Marked(text string, n int) string {
	const mark = "…"
	if len(text) <= n {
		return text
	}
	return Valid(text, n-len(mark)) + mark
}
