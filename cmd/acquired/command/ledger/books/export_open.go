package books

import (
	"context"

	"acquired/client"
	"acquired/cmd/acquired/command/ledger/bookkeeping"
	"acquired/cmd/acquired/command/ledger/journal"
	pb "acquired/proto/acquired/v1"
)

// writeHolds writes the open holds that were placed up to the index until.
func (x *exporter) writeHolds(ctx context.Context, under string, until uint64) error {
	open := x.open
	if !x.hasOpen {
		seen := make(map[string]bool)
		err := bookkeeping.EachHold(ctx, x.client, &pb.HoldsRequest{Under: under}, func(h *pb.HoldResponse) {
			if h.Index <= until && !seen[h.Id] {
				seen[h.Id] = true
				open = append(open, h)
			}
		})
		if err != nil {
			return err
		}
	}
	var text []byte
	for _, h := range open {
		text = journal.AppendHold(text, journal.Hold{
			ID: h.Id, Debit: h.Debit, Credit: h.Credit, Asset: h.Asset, Remaining: h.Remaining, Expires: h.ExpiresUnixNanos,
			Overdraft: h.Overdraft, Delegate: h.Delegate, Document: h.Document, Description: h.Description,
		})
	}
	return x.write(text)
}

// writeDocuments writes the documents that were issued up to the index until.
func (x *exporter) writeDocuments(ctx context.Context, under string, until uint64) error {
	request := &pb.DocumentsRequest{Under: under, Limit: bookkeeping.PageSize}
	for page, err := range client.Pages(ctx, x.client.Ledger.Documents, request) {
		if err != nil {
			return err
		}
		var text []byte
		for _, d := range page.Documents {
			if d.Index <= until {
				text = journal.AppendDocument(text, journal.Document{ID: d.Id, Kind: d.Type, State: d.State, Hash: d.Hash, Text: d.Text})
			}
		}
		if err := x.write(text); err != nil {
			return err
		}
	}
	return nil
}
