package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"andon/internal/app/setup"
)

// imageFolders are the folders of the image, with their modes. A container may run as any user.
var imageFolders = map[string]fs.FileMode{
	"etc/andon":     0o755,
	"var/lib/andon": 0o777 | fs.ModeSticky,
	"tmp":           0o777 | fs.ModeSticky,
}

// buildImages writes the image's files for each platform, and nothing else of a release.
func (r *release) buildImages(chosen []platform) error {
	for _, p := range chosen {
		if p.os != "linux" {
			return fmt.Errorf("there is no image for %s. Choose a platform such as -only linux/amd64", p)
		}
		if _, err := r.buildImage(p); err != nil {
			return fmt.Errorf("%s: %w", p, err)
		}
	}
	return nil
}

// buildImage writes the files that packaging/Dockerfile copies, and returns the static programs among them.
func (r *release) buildImage(p platform) (programs []string, err error) {
	image := filepath.Join(r.dir, "image", "linux_"+p.arch)
	for name, mode := range imageFolders {
		dir := filepath.Join(image, name)
		if err := errors.Join(os.MkdirAll(dir, 0o755), os.Chmod(dir, mode)); err != nil {
			return nil, err
		}
	}
	// Unlike the packages' configuration, this one does not mention a service and its environment file.
	config := setup.File{Data: setup.Packaged().Data}
	if err := os.WriteFile(filepath.Join(image, "etc/andon/andon.yaml"), []byte(config.String()), 0o644); err != nil {
		return nil, err
	}
	return r.compile(p, filepath.Join(image, "usr/bin"), "static")
}
