// Package printer writes zeroctl's output, as text or as JSON. Answers go to stdout; warnings, remarks and progress go to
// stderr.
package printer
