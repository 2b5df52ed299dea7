// Program is written against the Go client and the API of this release, and is never changed: it
// must build with later releases and do the same.
//
//	program NAME CONTEXT KEY PRINCIPAL
//
// It runs as an operator, and as the principal, who logs in with the SSH key. Everything that it creates
// in the cluster has NAME in its name.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"time"
)

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	if err := run(ctx, os.Args[1], os.Args[2], os.Args[3], os.Args[4]); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, name, contextFile, keyFile, principal string) error {
	if err := useLedger(ctx, name, contextFile, keyFile, principal); err != nil {
		return err
	}
	parts := []func(ctx context.Context, name, contextFile string) error{
		useProjects, useDrives, useFunds, useSales, useTransactions, usePermissions, useKeys, usePrices,
	}
	for i, use := range parts {
		partName := fmt.Sprintf("%s%c", name, 'a'+i)
		if err := use(ctx, partName, contextFile); err != nil {
			return err
		}
	}
	return nil
}

func want(what string, got, want any) error {
	if fmt.Sprint(got) != fmt.Sprint(want) {
		return fmt.Errorf("%s: got %v, want %v", what, got, want)
	}
	return nil
}
