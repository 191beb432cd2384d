# cmake -DINPUT=file -DOUTPUT=file -P strip_comments.cmake: copies JavaScript or CSS without most comments, indentation and
# empty lines, and without some blanks. Browsers do not need them. So a text in the console must not span several lines,
# and must not contain " // " or " => ".
file(READ "${INPUT}" text)
string(REGEX REPLACE "/\\*\\*? [^\n*]*\\*/" "" text "\n${text}")
string(REGEX REPLACE "\n *(// |/\\*\\*\n| \\*)[^\n]*" "\n" text "${text}")
string(REGEX REPLACE " // [^\n]*" "" text "${text}")
string(REGEX REPLACE "\n[ \n]+" "\n" text "${text}")

if(INPUT MATCHES "[.]css$")
    string(REGEX REPLACE " ?([{};]) ?" "\\1" text "${text}")
    string(REPLACE ": " ":" text "${text}")
else()
    string(REPLACE " => " "=>" text "${text}")
    string(REGEX REPLACE "\nimport { ([^\n}]*) } from " "\nimport{\\1}from" text "${text}")
endif()

string(SUBSTRING "${text}" 1 -1 text)
file(WRITE "${OUTPUT}" "${text}")
