// Package display formats times, errors and lists for operators, so that all rooms of the keeper word them alike.
package display
