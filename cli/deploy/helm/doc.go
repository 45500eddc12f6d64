// Package helm tests the chart in the directory zero, with Helm and without a cluster. `make kubernetes` installs it.
package helm
