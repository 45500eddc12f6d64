package mariadb

import (
	"testing"

	"github.com/zerokeeper/zero/agent/internal/database/core"
)

// TestQuoteAtTheServer has the server read literals back in a session of ours.
func TestQuoteAtTheServer(t *testing.T) {
	t.Parallel()
	a, _, _ := servers(t)
	c := must[*session](t)(a.server(t).session(t.Context(), a.server(t).Work))
	defer c.Close()
	for _, text := range []string{replPassword, agentPassword, `\`, `\'`, `'`, `''`, `\\'`, `€'é\`, `%_`, "`", `' OR 1=1 -- `} {
		literal, err := core.Quote(text)
		if err != nil {
			t.Fatal(err)
		}
		if got, err := c.Value(t.Context(), "read back", "SELECT "+literal); got != text || err != nil {
			t.Errorf("%q came back as %q, %v", text, got, err)
		}
	}
}
