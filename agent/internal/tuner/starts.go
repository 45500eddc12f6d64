package tuner

import (
	"maps"
	"sync"
	"time"
)

// othersFirst is the number of looks in which a service manager or shutdown.AbortedStart may repeat a failed start.
const othersFirst = int(3 * time.Second / lookEvery)

// endings are those of crashes.Dir.
type endings = map[int64]bool

// starts follows the attempts to start a server that has not answered since. Only an end makes an attempt a failure, however long
// it takes.
type starts struct {
	mu       sync.Mutex
	open     bool    // an attempt has begun, and its end is not known
	earlier  endings // from before that attempt
	ran      bool    // it has had a process
	failures int
	hopeful  bool   // another attempt should follow the last failure
	pause    int    // the looks until the agent makes that attempt; 0: it makes none
	blamed   values // what these attempts have taken out of the option file
}

func (s *starts) forget() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.open, s.failures, s.hopeful, s.pause, s.blamed = false, 0, false, 0, nil
}

func (s *starts) begin(recorded endings) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.open, s.earlier, s.ran, s.pause = true, recorded, false, 0
}

// progress is what starts knows at one instant.
type progress struct {
	open, ran, hopeful bool
	failures           int
}

func (s *starts) now() progress {
	s.mu.Lock()
	defer s.mu.Unlock()
	return progress{s.open, s.ran, s.hopeful, s.failures}
}

func (s *starts) sawProcess() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ran = true
}

// end returns the number of failures if the attempt adds one, and otherwise 0. The newest record since the attempt's beginning
// decides. Without one, failed does.
func (s *starts) end(recorded endings, failed bool) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.open && !failed {
		return 0
	}
	var newest int64
	for id, byItself := range recorded {
		if _, old := s.earlier[id]; !old && id > newest {
			newest, failed = id, byItself
		}
	}
	if !failed {
		s.open = s.open && newest == 0
		return 0
	}
	s.open = false
	s.failures++
	return s.failures
}

// plan notes whether another attempt should follow a failure.
func (s *starts) plan(hopeful bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.hopeful, s.pause = hopeful, othersFirst
}

// due counts a look, and reports once that nobody else has repeated a failed start.
func (s *starts) due() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.open || !s.hopeful || s.pause == 0 {
		return false
	}
	s.pause--
	return s.pause == 0
}

// blame adds to the values that were taken back, and returns them all.
func (s *starts) blame(more values) values {
	s.mu.Lock()
	defer s.mu.Unlock()
	all := values{}
	maps.Copy(all, s.blamed)
	maps.Copy(all, more)
	s.blamed = all
	return all
}
