package drills

import "testing"

func TestOtherRowsDoubtTheBackup(t *testing.T) {
	for _, otherRows := range []bool{false, true} {
		onSite(t, func(s *site) {
			a := s.agent("a", nil)
			a.result = outcome{Error: "failed", Backup: "b1", OtherRows: otherRows}
			s.rounds("1", a)
			if objects, err := s.storage.List(s.Context(), "g/full"); err != nil || (objects[0].Key == "g/full/b1.doubt-drill") != otherRows {
				s.Errorf("other rows %v: %v, %v", otherRows, objects, err)
			}
		})
	}
}
