package app

import (
	"crypto/tls"
	"testing"

	"andon/internal/lib/testx/bubble"
)

func TestControlTLS_AcceptsLoadBalancersWithTLS12(t *testing.T) {
	t.Parallel()
	bubble.Run(t, func(t *testing.T) {
		cfg := local(t)
		cfg.Control.TLS.Mode = "auto"
		a, err := newApp(t, cfg, Control, nil)
		if err != nil {
			t.Fatal(err)
		}
		if err := a.Start(bounded(t)); err != nil {
			t.Fatal(err)
		}
		defer a.Stop(bounded(t))
		for _, tc := range []struct {
			name       string
			version    uint16
			suite      uint16
			isAccepted bool
		}{
			{"TLS 1.2", tls.VersionTLS12, tls.TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256, true},
			{"a weak cipher", tls.VersionTLS12, tls.TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA, false},
			{"TLS 1.1", tls.VersionTLS11, tls.TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA, false},
		} {
			conn, err := bubble.Dial(t, a.control.Addr())
			if err != nil {
				t.Fatal(err)
			}
			settings := &tls.Config{MinVersion: tc.version, MaxVersion: tc.version, CipherSuites: []uint16{tc.suite}, InsecureSkipVerify: true}
			err = tls.Client(conn, settings).Handshake()
			conn.Close()
			if (err == nil) != tc.isAccepted {
				t.Errorf("%s: got %v", tc.name, err)
			}
		}
	})
}
