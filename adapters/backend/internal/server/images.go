package server

// localImage contains all servers. ci/image/build makes it.
const localImage = "effectonce/servers"

// images returns the images that can run a server. An image that the user has named has no fallback.
func (o Options) images(name string) ImageSearch {
	if named := o.sourceOf(name).image; named != "" {
		return ImageSearch{Images: []string{named}}
	}
	return ImageSearch{Images: []string{DefaultImage(name), localImage}}
}

// DefaultImage returns the image that a server's container gets from a registry.
func DefaultImage(name string) string {
	return Options{}.sourceOf(name).defaultImage
}
