// Package admin has the commands with which people manage billing. They put plans, grant and cancel
// allocations, cap members, and credit, reassign or write off charges.
package admin
