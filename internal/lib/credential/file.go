package credential

import (
	"crypto/ecdsa"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"os"

	"andon/internal/lib/keyfile"
)

// maxFile is the largest file with certificates or keys that is read, in bytes.
const maxFile = 1 << 20

func certPEM(der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
}

func encodeKey(key *ecdsa.PrivateKey) ([]byte, error) {
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return nil, err
	}
	return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), nil
}

// decode parses a private key and certificates in PEM. Its errors never contain the data.
func decode(data []byte) (key *ecdsa.PrivateKey, certs []*x509.Certificate, err error) {
	for {
		block, rest := pem.Decode(data)
		if block == nil {
			return key, certs, nil
		}
		data = rest
		switch block.Type {
		case "PRIVATE KEY":
			k, err := x509.ParsePKCS8PrivateKey(block.Bytes)
			e, ok := k.(*ecdsa.PrivateKey)
			if err != nil || !ok || key != nil {
				return nil, nil, errors.New("the PEM data must contain only one private key, of type ECDSA")
			}
			key = e
		case "CERTIFICATE":
			c, err := x509.ParseCertificate(block.Bytes)
			if err != nil {
				return nil, nil, errors.New("a certificate in the PEM data cannot be parsed")
			}
			certs = append(certs, c)
		default:
			return nil, nil, fmt.Errorf("the PEM data contains an unexpected %q block", block.Type)
		}
	}
}

// ReadCertificates parses one or more certificates in PEM.
func ReadCertificates(data []byte) ([]*x509.Certificate, error) {
	key, certs, err := decode(data)
	switch {
	case err != nil:
		return nil, err
	case key != nil:
		return nil, errors.New("the PEM data contains a private key, but must contain only certificates")
	case len(certs) == 0:
		return nil, errors.New("no certificate in PEM format was found")
	}
	return certs, nil
}

// ReadPool reads a PEM file of trusted certificates.
func ReadPool(file string) (*x509.CertPool, error) {
	data, err := readFile(file)
	if err != nil {
		return nil, fmt.Errorf("cannot read the certificates: %w", err)
	}
	pool, err := PoolOf(data)
	if err != nil {
		return nil, fmt.Errorf("cannot read the certificates in %s: %w", file, err)
	}
	return pool, nil
}

// PoolOf returns trusted certificates in PEM.
func PoolOf(data []byte) (*x509.CertPool, error) {
	certs, err := ReadCertificates(data)
	if err != nil {
		return nil, err
	}
	pool := x509.NewCertPool()
	for _, c := range certs {
		pool.AddCert(c)
	}
	return pool, nil
}

// PinOf returns the fingerprint of the last certificate in the PEM file of a chain.
func PinOf(file string) (string, error) {
	data, err := readFile(file)
	if err != nil {
		return "", fmt.Errorf("cannot read the certificates: %w", err)
	}
	certs, err := ReadCertificates(data)
	if err != nil {
		return "", fmt.Errorf("cannot read the certificates in %s: %w", file, err)
	}
	return Fingerprint(certs[len(certs)-1]), nil
}

func readFile(file string) ([]byte, error) {
	st, err := os.Stat(file)
	if err != nil {
		return nil, err
	}
	if !st.Mode().IsRegular() || st.Size() > maxFile {
		return nil, fmt.Errorf("%s is not a regular file of at most 1 MiB", file)
	}
	return keyfile.Read(file)
}

func readPrivate(file string) ([]byte, error) {
	if err := keyfile.CheckPrivate(file); err != nil {
		return nil, err
	}
	return readFile(file)
}
