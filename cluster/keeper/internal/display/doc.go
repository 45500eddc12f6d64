// Package display formats times, errors and lists for operators, so that all components of the keeper word them alike.
package display
