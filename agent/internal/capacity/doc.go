// Package capacity tells how much memory a restore, a prepare or a copy may take beside a live server.
package capacity
