package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"github.com/containerd/errdefs"
	"github.com/magiconair/properties"
	"github.com/moby/moby/api/pkg/authconfig"
	"github.com/moby/moby/client"
	"github.com/testcontainers/testcontainers-go"

	"github.com/effectonce/effectonce/adapters/backend/internal/dockerprotocol"
)

const prefixVariable = "TESTCONTAINERS_HUB_IMAGE_NAME_PREFIX"

var errNoImage = errors.New("docker: no image")

// mirror is the prefix that the user has given testcontainers for the images of Docker Hub. It may be empty.
type mirror string

// takeOverMirror returns the prefix and hides it from testcontainers. Otherwise testcontainers would add the prefix to
// the name of the chosen image, and pull the result even if pulls are forbidden.
func takeOverMirror() mirror {
	prefix := cmp.Or(os.Getenv(prefixVariable), prefixProperty())
	os.Setenv(prefixVariable, ".") // an empty value would not override the property, and path.Join drops the dot
	return mirror(prefix)
}

// prefixProperty ignores a file that cannot be read, as testcontainers does.
func prefixProperty() string {
	home, err := os.UserHomeDir()
	if err != nil {
		return ""
	}
	file, err := properties.LoadFile(filepath.Join(home, ".testcontainers.properties"), properties.UTF8)
	if err != nil {
		return ""
	}
	return file.GetString("hub.image.name.prefix", "")
}

// nameOf returns the name under which the image is pulled. A name with a registry stays as it is.
func (m mirror) nameOf(image string) string {
	first, _, hasFolder := strings.Cut(image, "/")
	hasRegistry := hasFolder && (first == "localhost" || strings.ContainsAny(first, ".:"))
	if m == "" || hasRegistry {
		return image
	}
	return path.Join(string(m), image)
}

// localNames lists each image with the prefix, and then without it.
func (m mirror) localNames(images []string) (names []string) {
	for _, image := range images {
		names = append(names, m.nameOf(image), image)
	}
	return slices.Compact(names)
}

// firstImage returns the first of the images that the engine has, or errNoImage.
func (e *engine) firstImage(ctx context.Context, images []string) (string, error) {
	for _, image := range images {
		_, err := e.provider.Client().ImageInspect(ctx, image)
		if err == nil {
			return image, nil
		}
		if !errdefs.IsNotFound(err) {
			return "", fmt.Errorf("image %s: %w", image, err)
		}
	}
	return "", errNoImage
}

// chooseImage takes the first image that the engine has. If it has none, chooseImage pulls the preferred one, and falls
// back to a former default. If that is missing too, whyMissing is the reason for the user.
func (e *engine) chooseImage(ctx context.Context, a arguments, notify func(dockerprotocol.Reply)) (image, whyMissing string, err error) {
	names := a.mirror.localNames(a.images)
	image, err = e.firstImage(ctx, names)
	if !errors.Is(err, errNoImage) {
		return image, "", err
	}
	whyMissing = "the Docker engine has no image " + strings.Join(names, ", ") + ", and pulls are off"
	if a.pull {
		err = e.pull(ctx, names[0], notify)
		if err == nil {
			return names[0], "", nil
		}
		whyMissing = fmt.Sprintf("the pull of %s failed: %v", names[0], err)
	}
	image, err = e.firstImage(ctx, a.mirror.localNames(a.former))
	if errors.Is(err, errNoImage) {
		return "", whyMissing, nil
	}
	if err == nil && a.pull {
		notify(dockerprotocol.Reply{Warning: whyMissing + "; the test runs on " + image})
	}
	return image, "", err
}

// pull makes one attempt. Without a network, the pull of testcontainers would retry for minutes.
func (e *engine) pull(ctx context.Context, image string, notify func(dockerprotocol.Reply)) error {
	notify(dockerprotocol.Reply{Step: "pulling " + image})
	var options client.ImagePullOptions
	if _, login, err := testcontainers.DockerImageAuth(ctx, image); err == nil { // a public image needs no login
		if options.RegistryAuth, err = authconfig.Encode(login); err != nil {
			return err
		}
	}
	response, err := e.provider.Client().ImagePull(ctx, image, options)
	if err != nil {
		return err
	}
	var downloaded int64
	bytesByLayer := map[string]int64{}
	for message, err := range response.JSONMessages(ctx) {
		switch {
		case err != nil:
			return err
		case message.Error != nil:
			return message.Error
		case message.Status == "Downloading" && message.Progress != nil:
			downloaded += message.Progress.Current - bytesByLayer[message.ID]
			bytesByLayer[message.ID] = message.Progress.Current
			notify(dockerprotocol.Reply{Progress: fmt.Sprintf("%d MB downloaded", downloaded/1e6)})
		}
	}
	return nil
}

// programOf returns the program that the image runs by default, or "".
func (e *engine) programOf(ctx context.Context, image string) (string, error) {
	info, err := e.provider.Client().ImageInspect(ctx, image)
	if err != nil {
		return "", fmt.Errorf("image %s: %w", image, err)
	}
	if info.Config == nil || len(info.Config.Cmd) == 0 {
		return "", nil
	}
	return path.Base(info.Config.Cmd[0]), nil
}
