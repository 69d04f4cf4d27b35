package main

import (
	"context"
	"fmt"
	"os"
	"path"

	"github.com/containerd/errdefs"
	"github.com/moby/moby/api/pkg/authconfig"
	"github.com/moby/moby/client"
	"github.com/testcontainers/testcontainers-go"

	"github.com/effectonce/effectonce/adapters/backend/internal/dockerprotocol"
	servers "github.com/effectonce/effectonce/adapters/backend/internal/server"
)

const prefixVariable = servers.MirrorVariable

// takeOverMirror returns the prefix and hides it from testcontainers. Otherwise testcontainers would add the prefix to
// the name of the chosen image, and pull the result even if pulls are forbidden.
func takeOverMirror() servers.Mirror {
	mirror := servers.ConfiguredMirror()
	os.Setenv(prefixVariable, ".") // an empty value would not override the property, and path.Join drops the dot
	return mirror
}

// chooseImage runs the search of the arguments on this engine.
func (e *engine) chooseImage(ctx context.Context, a arguments, notify func(dockerprotocol.Reply)) (image, whyMissing string, err error) {
	search := servers.ImageSearch{Images: a.images, MayPull: a.pull, Mirror: a.mirror}
	return search.Choose(ctx, imageStore{e, notify})
}

// imageStore is a [servers.ImageStore] that needs no docker command.
type imageStore struct {
	*engine
	notify func(dockerprotocol.Reply)
}

// Has reports whether the engine has the image.
func (e *engine) Has(ctx context.Context, image string) (bool, error) {
	_, err := e.provider.Client().ImageInspect(ctx, image)
	if errdefs.IsNotFound(err) {
		return false, nil
	}
	return err == nil, err
}

// Pull makes one attempt. Without a network, the pull of testcontainers would retry for minutes.
func (s imageStore) Pull(ctx context.Context, image string) error {
	s.notify(dockerprotocol.Reply{Step: "pulling " + image})
	var options client.ImagePullOptions
	if _, login, err := testcontainers.DockerImageAuth(ctx, image); err == nil { // a public image needs no login
		if options.RegistryAuth, err = authconfig.Encode(login); err != nil {
			return err
		}
	}
	response, err := s.provider.Client().ImagePull(ctx, image, options)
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
			s.notify(dockerprotocol.Reply{Progress: fmt.Sprintf("%d MB downloaded", downloaded/1e6)})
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
