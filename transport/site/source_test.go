package site

import (
	"strings"
	"testing"
)

func TestEachGroupHasItsOwnUser(t *testing.T) {
	long := strings.Repeat("g", 63)
	seen := map[string]bool{}
	for _, group := range []string{"orders", "eu-1.shop", long[:21], long[:22], long + "1", long + "2", strings.TrimPrefix(User(long+"1"), UserPrefix)} {
		name := User(group)
		if len(name) > 32 || !IsUser(name) || seen[name] {
			t.Errorf("group %s has the user %s", group, name)
		}
		seen[name] = true
	}
}
