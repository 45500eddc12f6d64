package link

import "github.com/zerokeeper/zero/transport/trust"

// Recertify gives a stopped keeper a new identity from its own CA key, after LoadTrust. Its directory may be a backup, whose key
// a rotation or a revocation has ended since. It returns the CA's hash, or "" if the keeper is in no roster or cannot sign.
func (n Network) Recertify() (ca string, err error) {
	own, enrolled := n.Trust.Identity()
	authority := n.Trust.Authority()
	if !enrolled || authority == nil || n.Trust.Roster().Version == 0 {
		return "", nil
	}
	own.Key = ""
	return authority.Hash(), n.Trust.Certify(authority, own, n.Trust.Mode())
}

// JoinCA reads the join file, and returns the hash of the CA whose key is in it. It returns "" for a token, and without a usable file.
func (n Network) JoinCA() string {
	if n.member == nil || n.member.joinFile == "" {
		return ""
	}
	j, err := trust.LoadJoin(n.member.joinFile)
	if err != nil || j.Authority() == nil { // followJoinFile logs the error when the file is needed
		return ""
	}
	return j.Hash()
}
