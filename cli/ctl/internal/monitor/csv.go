package monitor

import (
	"regexp"
	"strings"
	"unicode"
)

// formulaSigns start a formula in a spreadsheet. East Asian versions also take the full-width forms.
const formulaSigns = "=+-@＝＋－＠"

var negativeNumber = regexp.MustCompile(`^-(\d+\.?\d*|\.\d+)([eE][+-]?\d+)?$`)

// csvCell puts an apostrophe before a text that a spreadsheet could take for a formula. Numbers stay as they are.
// A text that already looks guarded gets one more apostrophe, so that no two texts give the same cell.
func csvCell(text string) string {
	bare := strings.TrimLeft(text, "'")
	if negativeNumber.MatchString(bare) {
		return text
	}
	for _, r := range bare {
		if strings.ContainsRune(formulaSigns, r) {
			return "'" + text
		}
		if r != '"' && !unicode.In(r, unicode.White_Space, unicode.Cc, unicode.Cf) { // an import may strip these
			break
		}
	}
	return text
}
