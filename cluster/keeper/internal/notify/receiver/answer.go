package receiver

import (
	"cmp"
	"encoding/base64"
	"net"
	"net/url"
	"regexp"
	"slices"
	"strings"

	"github.com/zerokeeper/zero/transport/api"
)

const (
	maxAnswer = 300 // bytes that a test prints
	minPiece  = 4   // shorter parts of an address, such as "v2", are no secret and would match ordinary words
)

var piece = regexp.MustCompile(`[\pL\pN]+`)

// withoutSecrets returns a receiver's answer on one short line. An error page may repeat the request in any escaping, so
// each run of letters and digits in the address is hidden too.
func withoutSecrets(said string, r api.Receiver) string {
	var patterns []string
	for _, secret := range secretsOf(r) {
		patterns = append(patterns, regexp.QuoteMeta(strings.ToValidUTF8(secret, "?")))
	}
	if len(patterns) > 0 {
		said = regexp.MustCompile("(?i)"+strings.Join(patterns, "|")).ReplaceAllString(said, "***")
	}
	return oneLine(strings.Join(strings.Fields(said), " "), maxAnswer)
}

// secretsOf lists the texts to hide, the longest first.
func secretsOf(r api.Receiver) []string {
	encoded := func(text string) string { return base64.RawStdEncoding.EncodeToString([]byte(text)) }
	host, _, _ := net.SplitHostPort(r.Server) // empty unless it is a mail server
	secrets := []string{r.Address, r.Server, r.Proxy, r.From, r.User, r.Password, host}
	if r.User != "" {
		secrets = append(secrets, encoded(r.User), encoded(r.Password), encoded("\x00"+r.User+"\x00"+r.Password))
	}
	divided := []string{r.Address}
	for _, address := range []string{endpoint(r), r.Proxy} {
		u, err := url.Parse(address)
		if err != nil {
			continue // a mail address
		}
		secrets = append(secrets, u.Host, u.Hostname())
		divided = append(divided, address, u.Path)
		for _, values := range u.Query() {
			divided = append(divided, values...)
		}
		if u.User != nil {
			password, _ := u.User.Password()
			secrets = append(secrets, password, encoded(u.User.Username()+":"+password))
		}
	}
	pieces := slices.DeleteFunc(piece.FindAllString(strings.Join(divided, " "), -1), func(p string) bool { return len(p) < minPiece })
	secrets = slices.DeleteFunc(append(secrets, pieces...), func(s string) bool { return s == "" })
	slices.SortFunc(secrets, func(a, b string) int { return cmp.Compare(len(b), len(a)) })
	return secrets
}
