// Package tunnels has the commands that relay traffic other than SQL: "zeroctl service", "tunnel", "node", "client" and
// "transfer".
package tunnels
