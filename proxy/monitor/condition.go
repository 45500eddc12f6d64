package monitor

import (
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
)

// condition logs a fault at most once a minute, and logs the end of a logged fault.
type condition struct {
	log       hclog.Logger
	bad, good string

	mu     sync.Mutex
	warned time.Time
	open   bool
}

// set records the outcome of an attempt.
func (c *condition) set(err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case err != nil && time.Since(c.warned) >= time.Minute:
		c.log.Warn(c.bad, "error", strings.ReplaceAll(fmt.Sprintf("%.1000s", err), "\n", "; "))
		c.warned, c.open = time.Now(), true
	case err == nil && c.open:
		c.log.Info(c.good)
		c.open = false
	}
}
