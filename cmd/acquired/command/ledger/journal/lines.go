package journal

import (
	"bytes"
	"encoding/json"

	pb "acquired/proto/acquired/v1"
)

// lines implements the format JSONLines.
type lines struct{}

// The types of lines.
const (
	typeJournal  = "journal"
	typeAsset    = "asset"
	typeAccount  = "account"
	typeEntry    = "entry"
	typePage     = "page"
	typeHold     = "hold"
	typeDocument = "document"
	typePeriod   = "period"
	typeEnd      = "end"
)

// version is the version of the format. It changes when an older reader would not understand the lines.
const version = 1

type journalLine struct {
	Type    string `json:"type"`
	Version int    `json:"version"`
	After   string `json:"after,omitempty"`
}

type pageLine struct {
	Type  string `json:"type"`
	Until string `json:"until"`
}

type assetLine struct {
	Type string `json:"type"`
	Asset
}

type accountLine struct {
	Type string `json:"type"`
	Account
}

type entryLine struct {
	Type        string `json:"type"`
	Index       uint64 `json:"index"`
	Counter     uint32 `json:"counter"`
	Time        string `json:"time"`
	Effective   string `json:"effective"`
	Kind        string `json:"kind"`
	ID          string `json:"id"`
	Part        uint32 `json:"part"`
	Debit       string `json:"debit"`
	Credit      string `json:"credit"`
	Asset       string `json:"asset"`
	Amount      string `json:"amount"`
	Hold        string `json:"hold"`
	Document    string `json:"document"`
	Of          string `json:"of"`
	Description string `json:"description"`
}

type holdLine struct {
	Type        string `json:"type"`
	ID          string `json:"id"`
	Debit       string `json:"debit"`
	Credit      string `json:"credit"`
	Asset       string `json:"asset"`
	Remaining   string `json:"remaining"`
	Expires     string `json:"expires"`
	Overdraft   bool   `json:"overdraft"`
	Delegate    string `json:"delegate"`
	Document    string `json:"document"`
	Description string `json:"description"`
}

type documentLine struct {
	Type string `json:"type"`
	Document
}

type periodLine struct {
	Type  string `json:"type"`
	Name  string `json:"name"`
	Until string `json:"until"`
}

type endLine struct {
	Type string `json:"type"`
	End
}

func (lines) AppendHeader(text []byte, after string) []byte {
	return appendLine(text, journalLine{typeJournal, version, after})
}

func (lines) AppendAsset(text []byte, a Asset) []byte {
	return appendLine(text, assetLine{typeAsset, a})
}

func (lines) AppendAccount(text []byte, a Account) []byte {
	return appendLine(text, accountLine{typeAccount, a})
}

func (lines) AppendEntry(text []byte, e *pb.JournalEntry) []byte {
	return appendLine(text, entryLine{
		Type: typeEntry, Index: e.Index, Counter: e.Counter,
		Time: formatTime(e.UnixNanos), Effective: formatTime(e.EffectiveUnixNanos),
		Kind: e.Kind, ID: e.Id, Part: e.Part, Debit: e.Debit, Credit: e.Credit, Asset: e.Asset, Amount: e.Amount,
		Hold: e.Hold, Document: e.Document, Of: e.Of, Description: e.Description,
	})
}

// The records below exist only in JSON lines.

// AppendPage appends a marker that the export is complete up to the cursor until.
func AppendPage(text []byte, until string) []byte { return appendLine(text, pageLine{typePage, until}) }

// AppendHold appends an open hold.
func AppendHold(text []byte, h Hold) []byte {
	return appendLine(text, holdLine{
		Type: typeHold, ID: h.ID, Debit: h.Debit, Credit: h.Credit, Asset: h.Asset, Remaining: h.Remaining,
		Expires: formatTime(h.Expires), Overdraft: h.Overdraft, Delegate: h.Delegate, Document: h.Document,
		Description: h.Description,
	})
}

// AppendDocument appends a document.
func AppendDocument(text []byte, d Document) []byte {
	return appendLine(text, documentLine{typeDocument, d})
}

// AppendPeriod appends a closed period.
func AppendPeriod(text []byte, p Period) []byte {
	return appendLine(text, periodLine{typePeriod, p.Name, formatTime(p.Until)})
}

// AppendEnd appends the last record of an export.
func AppendEnd(text []byte, e End) []byte {
	return appendLine(text, endLine{typeEnd, e})
}

func appendLine(text []byte, line any) []byte {
	buffer := bytes.NewBuffer(text)
	encoder := json.NewEncoder(buffer)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(line); err != nil {
		panic("journal: a line of text and numbers has no JSON: " + err.Error())
	}
	return buffer.Bytes()
}
