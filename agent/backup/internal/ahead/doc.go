// Package ahead downloads objects before their reader asks for them, so that many small objects do not each cost a round trip.
package ahead
