# Prepares output for "shown": today becomes 2027-01-30, as in the manual, and CSV loses its byte order
# mark and carriage returns. March 2026 and the years from 2040 are fixed dates of the examples.
s/2026-03/MARCH/g
s/20[23][0-9]-[0-9]{2}/2027-01/g
s/2027-01-[0-9]{2}/2027-01-30/g
s/MARCH/2026-03/g
s/^\xef\xbb\xbf//
s/\r$//
