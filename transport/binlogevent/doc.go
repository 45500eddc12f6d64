// Package binlogevent has the two layouts that all readers of MySQL's and MariaDB's binary logs need: an event's header, and the
// body of a query event.
package binlogevent
