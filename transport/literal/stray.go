package literal

import (
	"fmt"
	"strings"
	"unicode"
)

// Stray finds the first character of a YAML text that an editor does not show for what it is: a no-break space, a
// character without width, or a byte that is not UTF-8. Web pages and word processors supply them. Comments are
// skipped. line and column count from 1, and line is 0 if there is none. advice names the character and the remedy.
func Stray(text string) (line, column int, advice string) {
	for content := range strings.Lines(strings.TrimPrefix(text, "\ufeff")) {
		line++
		column = 0
		previous := ' '
		for _, r := range content {
			column++
			if r == '#' && (previous == ' ' || previous == '\t') {
				break
			}
			previous = r
			switch {
			case r == '\u00a0' || r == '\u202f':
				return line, column, fmt.Sprintf("a no-break space (%U), which YAML takes for a letter; type a plain space", r)
			case r != ' ' && unicode.Is(unicode.Zs, r):
				return line, column, fmt.Sprintf("a typographic space (%U), which YAML takes for a letter; type a plain space", r)
			case r == unicode.ReplacementChar || r == 0:
				return line, column, "a byte that is not UTF-8 text; save the file as UTF-8"
			case r == '\u200b' || r == '\u2060' || r == '\ufeff':
				return line, column, fmt.Sprintf("an invisible character (%U); remove it", r)
			}
		}
	}
	return 0, 0, ""
}
