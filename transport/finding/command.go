package finding

import (
	"regexp"
	"strings"

	"github.com/zerokeeper/zero/transport/api"
)

// Zeroctl returns a zeroctl command. It quotes each argument for a POSIX shell.
func Zeroctl(args ...string) api.RemedyCommand {
	return Shell("", append([]string{"zeroctl"}, args...)...)
}

// Shell returns a command for the host of the server at the address on. It quotes each word for a POSIX shell.
func Shell(on string, words ...string) api.RemedyCommand {
	quoted := make([]string, len(words))
	for i, word := range words {
		quoted[i] = word
		if !plainWord.MatchString(word) {
			quoted[i] = "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
		}
	}
	return api.RemedyCommand{On: on, Shell: strings.Join(quoted, " ")}
}

var plainWord = regexp.MustCompile(`^[\w@%+=:,./-]+$`)

// SQL returns one statement for the server at the address on. The caller quotes the names in it.
func SQL(on, statement string) api.RemedyCommand { return api.RemedyCommand{On: on, SQL: statement} }
