package link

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
