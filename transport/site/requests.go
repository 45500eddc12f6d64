package site

// InviteRequest lets one other fleet become a group's standby. User must exist, with the password in PasswordSecret.
type InviteRequest struct {
	HostGroup string `json:"hostGroup"`
	Reached
}

// Reached has the addresses at which the other site reaches this one. An empty list means the registered addresses.
type Reached struct {
	Keepers []string `json:"keepers,omitempty"`
	Proxies []string `json:"proxies,omitempty"`
}

// Invitation answers InviteRequest.
type Invitation struct {
	Keeper string `json:"keeper"`
	Token  string `json:"token"`
}

// FollowRequest makes a group a standby. It names an Invitation or an Outside source. With neither, a frozen site returns, or a
// standby is copied again. The answer is a Plan.
type FollowRequest struct {
	HostGroup  string      `json:"hostGroup"`
	Invitation *Invitation `json:"invitation,omitempty"`
	Outside    *Source     `json:"outside,omitempty"`
	Reached
	Copy    Copy `json:"copy,omitzero"`
	Replace bool `json:"replace,omitempty"` // the copy may replace tables that the group has
	Apply   bool `json:"apply,omitempty"`   // false: nothing changes
	// Lists asks for a Plan with Obstacles in place of an error. It needs Apply to be false.
	Lists bool `json:"lists,omitempty"`
}

// PromoteRequest moves the right to write to this site. Repeating it joins the open move. The answer is a Plan.
type PromoteRequest struct {
	HostGroup  string `json:"hostGroup"`
	SourceLost bool   `json:"sourceLost,omitempty"`
	Reason     string `json:"reason,omitempty"`
	WaitMS     int64  `json:"waitMs,omitempty"` // how long a standby that receives may take to catch up; at least a minute
	Apply      bool   `json:"apply,omitempty"`
}

// ReturnRequest stops the writes of a group that has moved in, so that its former source can take them again. The answer is a Plan.
type ReturnRequest struct {
	HostGroup string `json:"hostGroup"`
	Apply     bool   `json:"apply,omitempty"`
}

// ForgetRequest ends a main site's tie to its standby or its former source. The answer is a Plan.
type ForgetRequest struct {
	HostGroup string `json:"hostGroup"`
	Apply     bool   `json:"apply,omitempty"`
}

// Plan says in sentences what a request does. With Apply the work has begun, and api.Group.Site shows its progress.
type Plan struct {
	Steps    []string `json:"steps,omitempty"` // none: all is done already
	Warnings []string `json:"warnings,omitempty"`
	Rewind   string   `json:"rewind,omitempty"` // id of the copy that has begun
	Users    []Entry  `json:"users,omitempty"`  // which the caller puts into the configuration

	Obstacles []string          `json:"obstacles,omitempty"` // each with its remedy; with any, nothing can begin
	Settings  map[string]string `json:"settings,omitempty"`  // which the caller gives the group, like Users
	Followed  *Followed         `json:"followed,omitempty"`  // which the caller notes there; nil: the note stays
}

// Entry is what a standby takes over of an entry in the main site's users. It has no password.
type Entry struct {
	Names []string `json:"names"`
	Keys  Keys     `json:"keys,omitempty"`
}

// Keys are a user's keys that differ from their defaults.
type Keys map[string]string
