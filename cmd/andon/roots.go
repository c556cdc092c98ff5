package main

import (
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"
	"runtime"

	"golang.org/x/crypto/x509roots/fallback/bundle"

	"andon/internal/lib/keyfile"
	"andon/internal/lib/netproxy"
)

// needsBundledRoots is true in a program that may run on a system without certificates, such as an empty image.
var needsBundledRoots bool

// installRoots adds the certificate authorities in a list of files to those that the whole process trusts, so that
// no TLS client needs a setting of its own. It must be called only once.
func installRoots(files string) error {
	if files == "" {
		if needsBundledRoots {
			x509.SetFallbackRoots(bundledRoots()) // They are used only if the system has none.
		}
		return nil
	}
	// On macOS and Windows the system verifies certificates itself, and Go cannot add to its roots.
	roots, err := x509.SystemCertPool()
	if err != nil || roots.Equal(x509.NewCertPool()) || runtime.GOOS == "darwin" || runtime.GOOS == "windows" {
		roots = bundledRoots()
	}
	for _, file := range filepath.SplitList(files) {
		text, err := keyfile.Read(file)
		if err != nil {
			return fmt.Errorf("%s names a file that cannot be read: %w", netproxy.ExtraCAVariable, err)
		}
		if !roots.AppendCertsFromPEM(text) {
			return fmt.Errorf("%s names %s, which has no certificate in PEM format", netproxy.ExtraCAVariable, file)
		}
	}
	// With this setting, which only SetFallbackRoots reads, the fallback replaces the system's roots.
	settings := os.Getenv("GODEBUG")
	defer os.Setenv("GODEBUG", settings)
	os.Setenv("GODEBUG", settings+",x509usefallbackroots=1")
	x509.SetFallbackRoots(roots)
	return nil
}

// bundledRoots returns Mozilla's list of public certificate authorities.
func bundledRoots() *x509.CertPool {
	roots := x509.NewCertPool()
	for root := range bundle.Roots() {
		if cert, err := x509.ParseCertificate(root.Certificate); err == nil {
			roots.AddCertWithConstraint(cert, root.Constraint)
		}
	}
	return roots
}
