# Converts the output of "mariadb --batch" to CSV, with GNU sed.
s/"/""/g
s/\t/","/g
s/.*/"&"/
# Undo the escapes. \x01 stands for a backslash meanwhile.
s/\\\\/\x01/g
s/\\n/\n/g
s/\\t/\t/g
s/\x01/\\/g
