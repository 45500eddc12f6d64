package trust

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/zerokeeper/zero/transport/api"
)

// enrolled returns a holder that stores itself in a new directory.
func enrolled(t *testing.T, ca *Authority, id api.Identity) *Holder {
	h := got(Open(filepath.Join(t.TempDir(), "trust")))(t)
	succeeds(t, h.Certify(ca, id, api.TrustClosed))
	return h
}

func TestEnrolmentSurvivesACrashAtEachStep(t *testing.T) {
	ca, dir := got(NewAuthority(""))(t), filepath.Join(t.TempDir(), "trust")
	request := func() (string, []byte) {
		key, name, err := ParseRequest(got(got(Open(dir))(t).Request())(t))
		succeeds(t, err)
		return name, got(ca.Sign(aProxy, key))(t)
	}
	first, der := request()
	next := got(os.ReadFile(filepath.Join(dir, nextFile)))(t)
	succeeds(t, got(Open(dir))(t).Install(der, ca.Roster(api.TrustClosed)))

	succeeds(t, os.WriteFile(filepath.Join(dir, nextFile), next, 0o600)) // only the roster was stored
	succeeds(t, os.Remove(filepath.Join(dir, identityFile)))
	if again, _ := request(); again != first {
		t.Fatal("the key has changed between two attempts")
	}
	succeeds(t, got(Open(dir))(t).Install(der, ca.Roster(api.TrustClosed)))

	succeeds(t, os.WriteFile(filepath.Join(dir, nextFile), next, 0o600)) // the waiting key was not removed
	if again, _ := request(); again == first {
		t.Error("the next key is the key in use")
	}
	if h := got(Open(dir))(t); h.Mode() != api.TrustClosed {
		t.Errorf("the mode is %s", h.Mode())
	} else {
		linked(t, h, got(ca.Issue(aKeeper))(t))
	}
}

func TestADamagedDirectoryIsNotEmpty(t *testing.T) {
	ca := got(NewAuthority(""))(t)
	for _, name := range []string{identityFile, rosterFile, authorityFile} {
		for how, damage := range map[string]func(string) error{
			"removed":   os.Remove,
			"emptied":   func(path string) error { return os.Truncate(path, 0) },
			"truncated": func(path string) error { return os.Truncate(path, 300) },
			"readable":  func(path string) error { return os.Chmod(path, 0o644) },
		} {
			dir := enrolled(t, ca, aKeeper).dir
			succeeds(t, damage(filepath.Join(dir, name)))
			h, err := Open(dir)
			switch {
			case name == rosterFile && how == "readable":
				succeeds(t, err)
			case name == authorityFile: // the links do not need it
				succeeds(t, err)
				if h.Authority() != nil || (h.Damage() == nil) != (how == "removed") {
					t.Errorf("ca.key %s: %v", how, h.Damage())
				}
			case err == nil || !strings.Contains(err.Error(), name):
				t.Errorf("%s %s: %v", name, how, err)
			}
		}
	}
}

func TestARosterThatCannotBeStoredStillCounts(t *testing.T) {
	h := enrolled(t, got(NewAuthority(""))(t), aProxy)
	path := filepath.Join(h.dir, rosterFile)
	succeeds(t, os.Remove(path))
	succeeds(t, os.MkdirAll(filepath.Join(path, "in-the-way"), 0o700))
	r := h.Roster()
	r.Version, r.Revoked = 1, []string{"stolen"}
	if h.SetRoster(r) == nil || h.Check(api.Identity{Key: "stolen"}) == nil {
		t.Fatal("the failure is hidden, or the revocation is not in force")
	}
	succeeds(t, os.RemoveAll(path))
	succeeds(t, h.SetRoster(r))
	if stored := got(Open(h.dir))(t).Roster(); stored.Version != 1 {
		t.Errorf("the stored version is %d", stored.Version)
	}
}

func TestARestoredKeeperTrustsItsOwnCA(t *testing.T) {
	retired, ca := got(NewAuthority("shop"))(t), got(NewAuthority("shop"))(t)
	keeper := enrolled(t, ca, aKeeper)
	amend(t, keeper, func(r *api.Roster) { r.Authorities = [][]byte{retired.Certificate()} })
	linked(t, got(ca.Issue(aProxy))(t), got(Open(keeper.dir))(t))
}
