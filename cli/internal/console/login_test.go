package console

import (
	"net/http"
	"net/url"
	"testing"
)

func TestTrailingSpaceIsPartOfAToken(t *testing.T) {
	b := newBench(t, newFake(1), func(_ *fake, c *Config) { c.Logins = []Login{{Name: "wall", Token: operatorToken + " "}} })
	b.post("login", url.Values{"token": {operatorToken}}).is(http.StatusForbidden)
	b.logIn(operatorToken + " \n")
}
