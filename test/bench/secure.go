package main

import (
	"crypto/tls"
	"log"
)

// The files that a run writes into its folder, which is the working directory of its children.
const certificateFile, keyFile = "tls.crt", "tls.key"

// listenerTLS returns the TLS settings for a child's listener. A comparison copies this file into the benchmarks of
// commits that had no TLS, so it imports nothing from Andon.
func listenerTLS() *tls.Config {
	pair, err := tls.LoadX509KeyPair(certificateFile, keyFile)
	if err != nil {
		log.Fatal(err)
	}
	return &tls.Config{Certificates: []tls.Certificate{pair}, MinVersion: tls.VersionTLS13}
}
