package trust

import (
	"fmt"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/transport/api"
)

func TestInitMakesFilesThatFit(t *testing.T) {
	files := got(Init("", "ann"))(t)
	keeper, operator := got(ParseJoin(files.Keeper))(t), got(Parse(files.Operator))(t)
	for role, file := range map[string][]byte{api.RoleProxy: files.Proxy, api.RoleAgent: files.Agent} {
		j := got(ParseJoin(file))(t)
		if j.Role() != role || j.Authority() != nil || j.Hash() != keeper.Authority().Hash() || keeper.RoleDigests()[role] != Digest(j.Secret()) {
			t.Errorf("the file of a %s: %v", role, j)
		}
		if text := fmt.Sprint(j); strings.Contains(text, j.Secret()) || strings.Contains(keeper.Token(), j.Secret()) {
			t.Errorf("the secret is in %q, or in the keepers' file", text)
		}
	}
	id, _, _ := meet(t, got(keeper.Authority().Issue(aKeeper))(t), calls(operator))
	if named, _ := keeper.Operator(); id.Name != "ann" || named.Key != id.Key {
		t.Errorf("the operator is %+v, and the keepers' file names %+v", id, named)
	}
	if _, err := Parse(files.Proxy); err == nil || !strings.Contains(err.Error(), "join file") {
		t.Errorf("a join file as an identity: %v", err)
	}
	_, err := ParseJoin(files.Operator)
	refused(t, err, api.BadJoinToken, "no join token")
}

func TestFilesAsPeopleSaveThem(t *testing.T) {
	files := got(Init("", "ann"))(t)
	windows := func(file []byte) []byte { return []byte("\ufeff" + strings.ReplaceAll(string(file), "\n", " \r\n")) }
	got(Parse(windows(files.Operator)))(t)
	token := got(ParseJoin(windows(files.Proxy)))(t).Token()
	got(ParseJoin([]byte("  " + token[:72] + "\n" + token[72:])))(t)
	for n := len(joinPrefix) + 1; n < len(token); n++ {
		_, err := ParseJoin([]byte(token[:n]))
		refused(t, err, api.BadJoinToken, "truncated")
	}
	if _, err := Parse(files.Operator[:len(files.Operator)-40]); err == nil || !strings.Contains(err.Error(), "cut off") {
		t.Errorf("a truncated identity: %v", err)
	}
}

func FuzzFiles(f *testing.F) {
	files := got(Init("shop", "ann"))(f)
	ca := got(ParseJoin(files.Keeper))(f).Authority()
	keeper := got(ca.Issue(aKeeper))(f)
	for _, seed := range [][]byte{files.Operator, files.Keeper, files.Proxy, ca.PEM(), keeper.Certificate().Leaf.Raw, got(keeper.Request())(f)} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		if j, err := ParseJoin(data); err == nil && got(ParseJoin(j.File()))(t).Digest() != j.Digest() {
			t.Error("a join file has changed on its way")
		}
		if h, err := Parse(data); err == nil {
			if _, ok := h.Identity(); !ok {
				t.Error("an identity file without an identity was taken")
			}
		}
		if a, err := ParseAuthority(data); err == nil {
			got(ParseAuthority(a.PEM()))(t)
		}
		_, _, _ = ParseRequest(data)
		if _, err := keeper.Verify(aKeeper, api.RenewRequest{Certificates: [][]byte{data}, Signature: data}); err == nil {
			t.Error("a renewal without a signature was taken")
		}
	})
}
