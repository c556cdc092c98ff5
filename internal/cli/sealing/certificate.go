package sealing

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	apiclient "andon/api/client"
	"andon/internal/app/config"
	"andon/internal/cli/term"
	"andon/internal/lib/bounded"
	"andon/internal/lib/slicesx"
	"andon/internal/ops"
	"andon/order"
)

// maxCertificateFile is the largest certificate that is verified, in bytes.
const maxCertificateFile = 32 << 20

func (c *command) custodyCertificateCmd() *cobra.Command {
	var file string
	cmd := &cobra.Command{
		Use: "certificate CASE -f FILE", Short: "Write a signed certificate that a model was sealed or destroyed", Args: term.Exactly(1),
		Example: "  andon corrections custody certificate case-1 -f certificate.json",
		RunE:    func(cmd *cobra.Command, args []string) error { return c.saveCertificate(cmd.Context(), args[0], file) },
	}
	cmd.Flags().StringVarP(&file, "file", "f", "", "file to create for the certificate (default: stdout)")
	return cmd
}

func (c *command) saveCertificate(ctx context.Context, id, file string) error {
	data, err := c.FetchBytes(ctx, ops.Call(ops.GetCertificate, id).Message, "the certificate", apiclient.MaxAnswer)
	if err != nil {
		return err
	}
	if file == "" || file == "-" {
		_, err = c.Stdout.Write(data)
		return err
	}
	if err := term.WriteNew(file, data); err != nil {
		return fmt.Errorf("cannot write the certificate file: %w", err)
	}
	if c.Output == "json" {
		return c.JSON(map[string]string{"file": file})
	}
	c.Printf("Wrote the signed certificate to %s.\n", file)
	c.Printf("To learn how to verify it on any machine, run: %s\n", verifyCertificate.With("--help"))
	return nil
}

func (c *command) custodyVerifyCmd() *cobra.Command {
	var key, data string
	cmd := &cobra.Command{
		Use: "verify FILE --key andon-ed25519:…", Short: "Verify a certificate of sealed or destroyed weights offline",
		Long: `Verify the signature and content of a certificate that a model's weights were sealed or destroyed.
--key is the public key with which the control plane signs policies. Get it from a source that you
trust, not from whoever gave you the certificate. On the control plane's machine, the default is the
key in the data folder. To prove an audit log entry in the certificate, use "andon ledger prove".`,
		Example: "  andon corrections custody verify certificate.json --key andon-ed25519:…",
		Args:    term.Exactly(1),
		RunE:    func(_ *cobra.Command, args []string) error { return c.verifyCertificateFile(args[0], key, data) },
	}
	cmd.Flags().StringVar(&key, "key", "", "public key of the control plane that signed the certificate")
	cmd.Flags().StringVar(&data, "data", "", "control plane data folder from which to read the key "+term.DataDefault)
	return cmd
}

func (c *command) verifyCertificateFile(file, key, dataFolder string) error {
	signed, err := bounded.ReadFile(file, maxCertificateFile)
	if err != nil {
		hint := term.Textf("To learn how to create a certificate, run: %s", writeCertificate.With("--help"))
		return term.IfMissing(fmt.Errorf("cannot read the certificate file: %w", err), hint)
	}
	trusted, err := c.orderKey(key, dataFolder)
	if err != nil {
		return err
	}
	cert, hash, err := order.OpenCertificate(bytes.TrimSpace(signed), []order.PublicKey{trusted})
	switch {
	case term.EndsEarly(err):
		return c.reportInvalid(term.Textf("the certificate %s is incomplete; copy it again, or create it again: %s", file, writeCertificate.With()))
	case err != nil:
		return c.reportInvalid(term.TextOf(err.Error()))
	case c.Output == "json":
		return c.JSON(map[string]any{"valid": true, "hash": hash.String(), "keyid": trusted.ID(), "certificate": cert})
	}
	c.printCertificate(&cert, hash, trusted)
	return nil
}

// reportInvalid prints why a certificate failed verification, and returns the command's error.
func (c *command) reportInvalid(detail term.Text) error {
	if c.Output != "json" {
		c.Printf("NOT VALID: The certificate failed verification.\n  %s\n", detail)
	} else if err := c.JSON(map[string]any{"valid": false, "detail": detail.Plain()}); err != nil {
		return err
	}
	return term.Exits(term.ExitFailed, detail.Plain())
}

// orderKey parses a public key, or reads that of a data folder if text is empty.
func (c *command) orderKey(text, data string) (order.PublicKey, error) {
	if text != "" {
		k, err := order.ParsePublicKey(text)
		if err != nil {
			return k, term.Usagef("Use a public key that starts with \"andon-ed25519:\".", "--key is not a valid public key: %v", err)
		}
		return k, nil
	}
	dir, err := c.DataDir(data)
	if err != nil {
		return order.PublicKey{}, err
	}
	name := config.LayoutOf(dir).OrderKey()
	if _, err := os.Stat(name); err != nil {
		hint := term.Textf("The key starts with andon-ed25519: and is in the field orders_key of %s.", ops.GetLedger.Spec.RequestLine())
		return order.PublicKey{}, term.Usagef(hint, "--key is required. Pass the public key of the control plane that signed the certificate.")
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
		what += ", EXCEPT for these copies outside the organization's control: " + strings.Join(remain, ", ")
	}
	c.Printf("The certificate is valid and signed by key %s.\nCustody record %s shows that the weights of %s were %s.\n", key.ID(), cert.Case, strings.Join(cert.Models, " "), what)
	term.Row(c.Command, "Reason", cert.Reason)
	term.Row(c.Command, "Legal basis", cert.LegalBasis)
	for _, r := range cert.Resolutions {
		names := slicesx.Map(r.Approvals, func(a order.Statement) string { return personText(a.By) })
		c.Printf("The proposal to %s the weights was made by %s at %s and approved by %s.\n", r.Action, personText(r.By), r.At.Format(time.RFC3339), strings.Join(names, ", "))
	}
	rows := [][]string{{"COPY", "KIND", "DIGEST", "LOCATION", "CUSTODIAN", "DESTROYED", "OPERATOR", "WITNESS"}}
	for _, m := range cert.Copies {
		at, by, witness := "-", "-", "-"
		if d := m.Destroyed; d != nil {
			at, by, witness = d.At.Format(time.RFC3339), personText(d.By), personText(d.Witness)
		}
		rows = append(rows, []string{m.ID, m.Kind, c.Cut(m.Digest, 20), c.Cut(m.Location, 30), personText(m.Custodian), at, by, witness})
	}
	term.Table(c.Stdout, rows)
	for _, m := range cert.Remaining() {
		c.Printf("Model copy %s (%s at %s, held by %s) has been outside the organization's control since %s: %s\n", m.ID, m.Kind, m.Location, m.Holder, m.Out.Since.Format(time.DateOnly), m.Out.Known)
	}
	if n := len(cert.Entries); n > 0 {
		c.Printf("The certificate cites %s of the audit log, from entry %d to entry %d.\nCertificate hash: %s\n", term.Entries(uint64(n)), cert.Entries[0].Seq, cert.Entries[n-1].Seq, hash)
	}
}

func personText(p order.Person) string {
	if p.Name == "" {
		return p.ID
	}
	return p.ID + " (" + p.Name + ")"
}
