// Package sqlconn opens the connections of zero's programs to database servers, and reads their results. Callers set the
// deadlines and the sql_mode.
package sqlconn
