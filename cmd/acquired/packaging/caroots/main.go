// Command caroots prints the public certificate authorities of Mozilla's root store, for the container image.
// The store of the machine that builds a package could hold private ones.
package main

import (
	"encoding/pem"
	"fmt"
	"log"
	"os"

	"golang.org/x/crypto/x509roots/fallback/bundle"
)

func main() {
	fmt.Println("# Mozilla's root certificates, under the Mozilla Public License 2.0.")
	for root := range bundle.Roots() {
		if root.Constraint != nil { // PEM cannot express that a root is only partly trusted
			continue
		}
		if err := pem.Encode(os.Stdout, &pem.Block{Type: "CERTIFICATE", Bytes: root.Certificate}); err != nil {
			log.Fatal(err)
		}
	}
}
