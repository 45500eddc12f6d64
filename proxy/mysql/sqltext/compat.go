package sqltext

// Classify is Mode.Classify for a caller that knows only whether sql_mode has NO_BACKSLASH_ESCAPES.
func Classify(text []byte, noBackslash, truncated bool, functions map[string]bool) *Analysis {
	return Mode{NoBackslashEscapes: noBackslash}.Classify(text, truncated, functions)
}

// PlainRead is Mode.PlainRead for a caller that knows only whether sql_mode has NO_BACKSLASH_ESCAPES.
func PlainRead(text []byte, a *Analysis, noBackslash bool) (Read, bool) {
	return Mode{NoBackslashEscapes: noBackslash}.PlainRead(text, a)
}

// ReplaceVariable is Mode.ReplaceVariable for a caller that knows only whether sql_mode has NO_BACKSLASH_ESCAPES.
func ReplaceVariable(text []byte, noBackslash bool, name string, by func(written string) string) string {
	return Mode{NoBackslashEscapes: noBackslash}.ReplaceVariable(text, name, by)
}
