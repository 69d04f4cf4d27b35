package server

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"
)

// The settings of testcontainers that name a [Mirror]. The variable comes first.
const (
	MirrorVariable = "TESTCONTAINERS_HUB_IMAGE_NAME_PREFIX"
	MirrorProperty = "hub.image.name.prefix"
)

// Mirror is the prefix that the user has given testcontainers for the images of Docker Hub. It may be empty.
type Mirror string

// nameOf returns the name under which the image is pulled. A name with a registry stays as it is.
func (m Mirror) nameOf(image string) string {
	first, _, hasFolder := strings.Cut(image, "/")
	hasRegistry := hasFolder && (first == "localhost" || strings.ContainsAny(first, ".:"))
	if m == "" || hasRegistry {
		return image
	}
	return path.Join(string(m), image)
}

// localNames lists each image with the prefix, and then without it.
func (m Mirror) localNames(images []string) (names []string) {
	for _, image := range images {
		names = append(names, m.nameOf(image), image)
	}
	return slices.Compact(names)
}

// ImageStore is a client for the images of a Docker engine.
type ImageStore interface {
	Has(ctx context.Context, image string) (bool, error)
	Pull(ctx context.Context, image string) error
}

// ImageSearch says which images can run a server.
type ImageSearch struct {
	Images  []string // the preferred one first
	MayPull bool
	Mirror  Mirror
}

// Choose takes the first image that the engine has. If it has none, Choose pulls the preferred one. If that fails,
// whyMissing is the reason for the user.
func (s ImageSearch) Choose(ctx context.Context, store ImageStore) (image, whyMissing string, err error) {
	names := s.Mirror.localNames(s.Images)
	image, err = firstImage(ctx, store, names)
	if image != "" || err != nil {
		return image, "", err
	}
	whyMissing = "the Docker engine has no image " + strings.Join(names, ", ") + ", and pulls are off"
	if s.MayPull {
		err = store.Pull(ctx, names[0])
		if err == nil {
			return names[0], "", nil
		}
		whyMissing = fmt.Sprintf("the pull of %s failed: %v", names[0], err)
	}
	return "", whyMissing, ctx.Err() // a cancelled pull proves nothing about the image
}

// firstImage returns the first of the images that the engine has, or "".
func firstImage(ctx context.Context, store ImageStore, images []string) (string, error) {
	for _, image := range images {
		found, err := store.Has(ctx, image)
		if err != nil {
			return "", fmt.Errorf("image %s: %w", image, err)
		}
		if found {
			return image, nil
		}
	}
	return "", nil
}

// flags passes the search on to the child process, which reads the mirror itself.
func (s ImageSearch) flags() []string {
	flags := []string{"-images", strings.Join(s.Images, ",")}
	if s.MayPull {
		flags = append(flags, "-pull")
	}
	return flags
}
