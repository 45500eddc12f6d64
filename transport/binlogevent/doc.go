// Package binlogevent has what all readers of MySQL's and MariaDB's binary logs need: the events' types, their header, and the
// body of a query event.
package binlogevent
