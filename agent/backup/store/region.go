package store

import (
	"net/url"
	"regexp"

	"github.com/minio/minio-go/v7/pkg/s3utils"
)

var (
	amazonRegion = regexp.MustCompile(`^[a-z]+(-[a-z]+)+-\d+$`)
	// regionalHost matches other services whose endpoints name their region.
	regionalHost = regexp.MustCompile(`^s3\.([a-z0-9-]+)\.(backblazeb2\.com|wasabisys\.com|scw\.cloud)$`)
)

// regionOf infers the region from an endpoint's name. With a wrong region, the client would replace an Amazon endpoint by that region's.
// It never asks the storage, because GetBucketLocation needs a further right.
func regionOf(endpoint url.URL) string {
	if region := s3utils.GetRegionFromURL(endpoint); amazonRegion.MatchString(region) {
		return region
	}
	if found := regionalHost.FindStringSubmatch(endpoint.Hostname()); found != nil {
		return found[1]
	}
	return "us-east-1"
}
