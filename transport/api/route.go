package api

// TrialKeeper is the attempt of any daemon to reach a keeper over a new connection, as it would after an election.
// The trial's Address is the keeper's.
const TrialKeeper = "keeper"

// Voter is a keeper that could lead next.
type Voter struct {
	ID      string `json:"id"`
	Address string `json:"address"`
}

// Voters returns the members that could lead next. A single keeper has no successor, so the list is then empty.
func Voters(members []Member) []Voter {
	var voters []Voter
	for _, m := range members {
		if m.Voter {
			voters = append(voters, Voter{ID: m.ID, Address: m.Address})
		}
	}
	if len(voters) < 2 {
		return nil
	}
	return voters
}
