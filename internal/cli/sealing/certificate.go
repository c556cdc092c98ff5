package sealing

import (
	"bytes"
	"fmt"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	apiclient "andon/api/client"
	"andon/internal/app/config"
	"andon/internal/cli/term"
	"andon/internal/lib/slicesx"
	"andon/order"
)

func (c *command) custodyCertificateCmd() *cobra.Command {
	var file string
	cmd := &cobra.Command{
		Use: "certificate CASE -f FILE", Short: "Write a signed certificate that a model was sealed or destroyed", Args: term.Exactly(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			path := "/custody/" + url.PathEscape(args[0]) + "/certificate"
			data, err := c.FetchBytes(cmd.Context(), path, "the certificate", apiclient.MaxAnswer)
			if err != nil {
				return err
			}
			if file == "" || file == "-" {
				_, err = c.Stdout.Write(data)
				return err
			}
			if err := term.WriteNew(file, data); err != nil {
				return fmt.Errorf("write the certificate: %w", err)
			}
			if c.Output == "json" {
				return c.JSON(map[string]string{"file": file})
			}
			c.Printf("%s\nto check it on any machine: andon corrections custody verify --help\n", file)
			return nil
		},
	}
	cmd.Flags().StringVarP(&file, "file", "f", "", "new file to write (default: stdout)")
	return cmd
}

func (c *command) custodyVerifyCmd() *cobra.Command {
	var key, data string
	cmd := &cobra.Command{
		Use: "verify FILE --key andon-ed25519:…", Short: "Check the signature and the content of a certificate offline",
		Long: `Check a certificate offline. --key is the public key that signs orders; get it from a source
that you trust, not from the person who gave you the certificate. On the machine of the control
plane, the key in its data folder is used. To prove a ledger entry that the certificate names,
use "andon ledger prove".`,
		Args: term.Exactly(1),
		RunE: func(_ *cobra.Command, args []string) error {
			signed, err := os.ReadFile(args[0])
			if err != nil {
				return term.IfMissing(fmt.Errorf("read the certificate: %w", err), "to write one: andon corrections custody certificate --help")
			}
			trusted, err := c.orderKey(key, data)
			if err != nil {
				return err
			}
			cert, hash, err := order.OpenCertificate(bytes.TrimSpace(signed), []order.PublicKey{trusted})
			if term.EndsEarly(err) {
				err = fmt.Errorf("%s is incomplete: it is cut off; copy it again, or write it again: andon corrections custody certificate", args[0])
			}
			if err != nil {
				if c.Output == "json" {
					if err := c.JSON(map[string]any{"valid": false, "detail": err.Error()}); err != nil {
						return err
					}
				} else {
					c.Printf("NOT VALID\n  %s\n", err)
				}
				return term.Exits(term.ExitFailed, err.Error())
			}
			if c.Output == "json" {
				return c.JSON(map[string]any{"valid": true, "hash": hash.String(), "keyid": trusted.ID(), "certificate": cert})
			}
			c.printCertificate(&cert, hash, trusted)
			return nil
		},
	}
	cmd.Flags().StringVar(&key, "key", "", "public key that signs orders")
	cmd.Flags().StringVar(&data, "data", "", "data folder of the control plane, to read the key from "+term.DataDefault)
	return cmd
}

// orderKey parses a public key, or reads that of a data folder if text is empty.
func (c *command) orderKey(text, data string) (order.PublicKey, error) {
	if text != "" {
		k, err := order.ParsePublicKey(text)
		if err != nil {
			return k, term.Usagef("--key andon-ed25519:…", "--key: %v", err)
		}
		return k, nil
	}
	dir, err := c.DataDir(data)
	if err != nil {
		return order.PublicKey{}, err
	}
	name := config.LayoutOf(dir).OrderKey()
	if _, err := os.Stat(name); err != nil {
		return order.PublicKey{}, term.Usagef("--key andon-ed25519:… (orders_key of GET /api/v1/ledger)", "--key is required: the key that signed the certificate")
	}
	s, err := order.LoadOrCreate(name)
	return s.Public(), err
}

func (c *command) printCertificate(cert *order.Certificate, hash order.Hash, key order.PublicKey) {
	what := map[string]string{"sealed": "sealed (L5)", "destroyed": "destroyed (L6)"}[cert.State]
	if cert.Exercise {
		what += ", in an exercise"
	}
	remain := slicesx.Map(cert.Remaining(), func(m order.CustodyCopy) string { return m.ID })
	if len(remain) > 0 {
		what += ", EXCEPT what is out of control: " + strings.Join(remain, ", ")
	}
	c.Printf("valid: signed by key %s\n%s  %s: %s\n", key.ID(), cert.Case, strings.Join(cert.Models, " "), what)
	c.Printf("%s; %s\n", cert.Reason, cert.LegalBasis)
	for _, r := range cert.Resolutions {
		names := slicesx.Map(r.Approvals, func(a order.Statement) string { return personText(a.By) })
		c.Printf("%s: proposed by %s %s, approved by %s\n", r.Action, personText(r.By), r.At.Format(time.RFC3339), strings.Join(names, ", "))
	}
	rows := [][]string{{"COPY", "KIND", "DIGEST", "LOCATION", "CUSTODIAN", "DESTROYED", "BY", "WITNESS"}}
	for _, m := range cert.Copies {
		at, by, witness := "-", "-", "-"
		if d := m.Destroyed; d != nil {
			at, by, witness = d.At.Format(time.RFC3339), personText(d.By), personText(d.Witness)
		}
		rows = append(rows, []string{m.ID, m.Kind, c.Cut(m.Digest, 20), c.Cut(m.Location, 30), personText(m.Custodian), at, by, witness})
	}
	term.Table(c.Stdout, rows)
	for _, m := range cert.Remaining() {
		c.Printf("%s (%s at %s, held by %s) is out of control since %s: %s\n", m.ID, m.Kind, m.Location, m.Holder, m.Out.Since.Format(time.DateOnly), m.Out.Known)
	}
	if n := len(cert.Entries); n > 0 {
		c.Printf("%s of the ledger, %d to %d\nhash %s\n", term.Entries(uint64(n)), cert.Entries[0].Seq, cert.Entries[n-1].Seq, hash)
	}
}

func personText(p order.Person) string {
	if p.Name == "" {
		return p.ID
	}
	return p.ID + " (" + p.Name + ")"
}
