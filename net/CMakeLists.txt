# net: how programs talk: TLS, logins, frames between nodes, HTTP.
add_subdirectory(tls)
add_subdirectory(login)
add_subdirectory(frames)
add_subdirectory(http)
