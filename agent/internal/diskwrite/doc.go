// Package diskwrite keeps a stalled disk from stopping the loops that write the same file again and again.
package diskwrite
