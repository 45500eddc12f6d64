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

func TestAPersonWhoHasLeftReadsNothing(t *testing.T) {
	leaver := ""
	b := newBench(t, newFake(1), withLogins, func(_ *fake, c *Config) { c.Left = func(name string) bool { return name == leaver } })
	b.logIn(operatorToken)
	b.get("api/v1/fleet").is(http.StatusOK)
	leaver = "anna"
	b.get("api/v1/fleet").is(http.StatusUnauthorized)
	b.get("api/v1/fleet", "Authorization", "Bearer "+operatorToken).is(http.StatusUnauthorized)
	b.post("login", url.Values{"token": {operatorToken}}).is(http.StatusForbidden)
	b.logIn(viewerToken)
}
