package keyring

import (
	"crypto/ed25519"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"time"

	"golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/agent"
)

const fingerprint = "SHA256:"

func (c Config) openAgent(source string) (*Key, error) {
	want := strings.TrimPrefix(source, "agent:")
	if want != "" && (!strings.HasPrefix(want, fingerprint) || len(want) > 100 || strings.ContainsAny(want, " \t\r\n")) {
		return nil, fmt.Errorf("%w: write agent:SHA256:…, with the key's fingerprint as ssh-add -l prints it", ErrSource)
	}
	socket := c.Agent
	if socket == "" {
		socket = os.Getenv("SSH_AUTH_SOCK")
	}
	if socket == "" {
		return nil, fmt.Errorf("%w: no SSH agent is configured; set control.key_agent or SSH_AUTH_SOCK", ErrAway)
	}
	key, err := findAgentKey(socket, want, c.Timeout)
	if err != nil {
		return nil, err
	}
	public, ok := key.(ssh.CryptoPublicKey).CryptoPublicKey().(ed25519.PublicKey)
	if !ok || len(public) != ed25519.PublicKeySize {
		return nil, fmt.Errorf("cannot use the key %s from the SSH agent: %w", want, ErrKind)
	}
	return &Key{Source: source, Public: public, sign: func(message []byte) ([]byte, error) {
		var sig *ssh.Signature
		err := askAgent(socket, c.Timeout, func(a agent.ExtendedAgent) (err error) {
			sig, err = a.Sign(key, message)
			return err
		})
		if err != nil {
			return nil, err
		}
		if sig.Format != ssh.KeyAlgoED25519 {
			return nil, fmt.Errorf("%w: the SSH agent returned a signature of type %.40q", ErrKind, sig.Format)
		}
		return sig.Blob, nil
	}}, nil
}

// findAgentKey returns the agent's key with the fingerprint want.
func findAgentKey(socket, want string, timeout time.Duration) (ssh.PublicKey, error) {
	var keys []*agent.Key
	err := askAgent(socket, timeout, func(a agent.ExtendedAgent) (err error) {
		keys, err = a.List()
		return err
	})
	if err != nil {
		return nil, err
	}
	var there []string
	for _, k := range keys {
		public, err := ssh.ParsePublicKey(k.Blob)
		if err != nil {
			continue // certificates, and key types that this library does not support
		}
		print := ssh.FingerprintSHA256(public)
		if print == want {
			if public.Type() != ssh.KeyAlgoED25519 {
				return nil, fmt.Errorf("cannot use the key %s from the SSH agent: %w (its type is %s); use an ssh-ed25519 key", want, ErrKind, public.Type())
			}
			return public, nil
		}
		if public.Type() == ssh.KeyAlgoED25519 && len(there) < 10 {
			there = append(there, print)
		}
	}
	if len(there) == 0 {
		return nil, fmt.Errorf("%w: the SSH agent has no Ed25519 key, and may be locked or have restarted; add the key with ssh-add", ErrAway)
	}
	if want == "" {
		return nil, fmt.Errorf("%w: choose a key from the SSH agent, as in agent:%s", ErrSource, strings.Join(there, " or agent:"))
	}
	return nil, fmt.Errorf("%w: the SSH agent does not have the key %s; add it with ssh-add, or use one of %s", ErrAway, want, strings.Join(there, ", "))
}

// askAgent opens a new connection for each request, so that a restarted agent is found and one
// that does not answer is abandoned at the timeout.
func askAgent(socket string, timeout time.Duration, ask func(agent.ExtendedAgent) error) error {
	start := time.Now()
	conn, err := net.DialTimeout("unix", socket, timeout)
	if err != nil {
		return fmt.Errorf("%w: cannot connect to the SSH agent: %w", ErrAway, err)
	}
	defer conn.Close()
	if err := conn.SetDeadline(start.Add(timeout)); err != nil {
		return fmt.Errorf("%w: cannot set a timeout for the SSH agent: %w", ErrAway, err)
	}
	err = ask(agent.NewClient(conn))
	if errors.Is(err, os.ErrDeadlineExceeded) || err != nil && time.Since(start) >= timeout {
		return fmt.Errorf("%w: %w: the SSH agent at %s has not responded for %v, and may be waiting for a confirmation", ErrAway, ErrTimeout, socket, timeout)
	}
	if err != nil {
		return fmt.Errorf("%w: the request to the SSH agent failed: %w", ErrAway, err)
	}
	return nil
}
