package mirror

import "strings"

// natural are words that cannot be equal both ways, each with what stands for it.
var natural = strings.NewReplacer(
	// Who is refused is named by the host that the login came from. The server looks up the host's name; the proxy looks up none.
	"'@'localhost'", "'@'127.0.0.1'",
	// Which of the ciphers that both sides know is taken: Go and OpenSSL have their own order.
	"TLS_AES_128_GCM_SHA256", "TLS_AES_256_GCM_SHA384",
)

// normal takes out of an answer what cannot be equal by nature.
func normal(answer any) any {
	switch v := answer.(type) {
	case string:
		return natural.Replace(v)
	case []any:
		all := make([]any, len(v))
		for i := range v {
			all[i] = normal(v[i])
		}
		return all
	case map[string]any:
		all := make(map[string]any, len(v))
		for key := range v {
			all[key] = normal(v[key])
		}
		return all
	}
	return answer
}
