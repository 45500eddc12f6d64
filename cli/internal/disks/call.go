package disks

import "context"

// call runs one function at a time that may hang in the kernel. Nothing can end such a function, so nobody waits for it, and
// a hung volume costs one goroutine.
type call[T any] struct{ result chan T }

// start reports false if the last result has not been taken.
func (c *call[T]) start(f func() T) bool {
	if c.result != nil {
		return false
	}
	result := make(chan T, 1)
	c.result = result
	go func() { result <- f() }()
	return true
}

// take stores the result in to, if there is one.
func (c *call[T]) take(to *T) {
	if len(c.result) > 0 {
		*to, c.result = <-c.result, nil
	}
}

// await is take, but waits until ctx ends.
func (c *call[T]) await(ctx context.Context, to *T) {
	select {
	case *to = <-c.result:
		c.result = nil
	case <-ctx.Done():
	}
}
