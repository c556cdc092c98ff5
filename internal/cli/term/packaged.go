package term

import (
	"errors"
	"io/fs"
	"strings"
)

// The paths of an installation from a package. Its commands do not find them by themselves.
const (
	packagedHome   = "/var/lib/andon"
	packagedData   = packagedHome + "/data"
	packagedConfig = "/etc/andon/andon.yaml"
)

// asPackaged says how a command gets at the data folder of a package.
const asPackaged = "run this command with sudo --user=andon, and add --data " + packagedData

// These hints replace those for a package in the container image, which has neither sudo nor a shell.
const (
	inControlContainer = "Run this command in the container of a running control plane, with docker exec or kubectl exec. " +
		"To use another control plane, set ANDON_SERVER and ANDON_TOKEN."
	asContainerUser = "Run this command as the user that the container runs as, which is 65532 by default. " +
		"If you already did, the files belong to another user, so change their owner from the host."
)

// isImage reports whether this program runs in Andon's container image, which has a package's paths but no shell.
func isImage() bool {
	_, configErr := statPath(packagedConfig)
	_, shellErr := statPath("/bin/sh")
	return configErr == nil && errors.Is(shellErr, fs.ErrNotExist)
}

// packaged reports whether this machine has, or may have, the data folder of a package. Most users may
// not look into its parent.
func packaged() bool {
	for _, path := range []string{packagedConfig, packagedData} {
		if _, err := statPath(path); err != nil && !errors.Is(err, fs.ErrPermission) {
			return false
		}
	}
	return !isImage()
}

// OrPackagedData adds the data folder of a package and its user to a hint, if this machine has one.
func OrPackagedData(hint string) string {
	if !packaged() {
		return hint
	}
	return strings.TrimSuffix(hint, ".") + ". For the installed package, " + asPackaged
}

// orPackagedToken adds to a hint where a package has its token, if this machine has one.
func orPackagedToken(hint Text) Text {
	if !packaged() {
		return hint
	}
	return Textf("%s, or, to use the installed package's first operator token: export ANDON_TOKEN=$(sudo --user=andon cat %s/operator.token)", hint, packagedData)
}
